# Adapts the links of the manual to the package. Run it with sed -E -z, because a link may span lines.

# The folder with the files of dhtd.examples stands beside the manual's index, and so does the changelog.
s,\]\(\.\./\.\./\.\./examples/(deploy|migration)([^)]*)\),](../examples\2),g
s,\]\(\.\./\.\./\.\./CHANGELOG,](../CHANGELOG,g
s,\]\(\.\./\.\./CHANGELOG,](CHANGELOG,g
s,\]\(libdht/doc/,](,g

# Any other file outside the manual is only in the sources.
s,\]\(\.\./\.\./(include|gnutls|rocksdb|server|testing)/,](../../../libdht/\1/,g
s,\]\((tests|examples)/,](../../../\1/,g
s,!(\[[^][]*\]\(\.\./\.\./),Picture: \1,g
s,\[[^][ ]*[./][^][ ]*\]\(\.\./(\.\./)+([^)]*)\),`\2` in the sources,g
s,\[([^][]*)\]\(\.\./(\.\./)+([^)]*)\),\1 (`\3` in the sources),g
