# The browser needs the whole machine.
foreach step, form : {'ui': 'short', 'ui_long': 'long'}
  test(step, sh, args: [files('check.sh'), dhtd_exe], env: {'UI_FORM': form}, is_parallel: false, suite: step,
       timeout: 600)
endforeach
