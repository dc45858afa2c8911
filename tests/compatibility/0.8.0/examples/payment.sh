#!/bin/sh
# Takes an amount from an account at most once, and finds out whether it did, even if the node dies meanwhile.
# payment.h explains the ticket.
#
#   sh payment.sh ACCOUNT AMOUNT NODE...      for example: sh payment.sh anna 20 db1:9876 db2:9876
#
# It first prints TICKET=ID:VERSION. After a crash or an unknown result, run it again with this variable set.
# CURL_CONFIG may name a file with options of curl, such as cacert and oauth2-bearer. The balance may become negative.
#
# Exit codes: 0 paid; 1 not paid, and never will be (stderr has the cause); 2 bad usage; 4 unknown.
set -u

usage() { echo "Usage: sh payment.sh ACCOUNT AMOUNT NODE..." >&2; exit 2; }
paid() { echo "paid"; exit 0; }
not_paid() { echo "not paid"; exit 1; }
request() { curl --config "${CURL_CONFIG:-/dev/null}" --silent --show-error --fail --globoff --max-time 10 "$@"; }

[ $# -ge 3 ] || usage
account=$1 amount=$2
shift 2
case $account in '' | *[!A-Za-z0-9_-]*) usage ;; esac
case $amount in '' | 0* | *[!0-9]*) usage ;; esac
echo "${TICKET:-0:1}" | grep -Eqx '[0-9a-f]+:[0-9]+' || usage
: "${TICKET:=$(od -An -N16 -tx1 /dev/urandom | tr -d ' '):}"
ticket="ticket:${TICKET%:*}" version=${TICKET#*:}
ttl=86400

# 1. Write the ticket. The condition keeps a late copy of this request from overwriting the result.
for node; do
  [ -n "$version" ] || version=$(request -i -X PUT -H 'If-None-Match: *' -d new "$node/kv/$ticket?ttl=$ttl" |
    sed -n 's/^[Ee][Tt]ag: "\([0-9]*\)".*/\1/p')
  [ -z "$version" ] || break
done
[ -n "$version" ] || not_paid
echo "TICKET=${TICKET%:*}:$version"

# 2. Use the ticket and pay, in one transaction.
status=$(request -o /dev/null -w '%{http_code}' --data-binary @- "$node/batch?atomic" <<END
{"op":"put", "key":"$ticket", "value":"used", "if_version":"$version", "ttl":$ttl}
{"op":"add", "key":"balance:$account", "add":-$amount}
END
)
[ "$status" != 200 ] || paid

# 3. After any failure, void the ticket unless it is used. Only "used" and "void" are final.
for node; do
  request -o /dev/null -X PUT -H "If-Match: \"$version\"" -d void "$node/kv/$ticket?ttl=$ttl"
  case $(request "$node/kv/$ticket") in
    used) paid ;;
    void) not_paid ;;
  esac
done
echo "unknown: run the script again later, with this TICKET"
exit 4
