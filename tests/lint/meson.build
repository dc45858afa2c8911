lint_test = {'workdir': meson.project_source_root(), 'suite': 'lint', 'timeout': 1200, 'priority': 10}
test('lint', sh, args: files('check.sh'), env: {'LINT_BUILD': meson.project_build_root()}, kwargs: lint_test)
test('format', sh, kwargs: lint_test,
     args: ['-ec', 'files=$(git ls-files -co --exclude-standard -- "*.h" "*.cc"); clang-format --dry-run -Werror $files'])
