# The scripts run and run-all share these functions. Both work in the root of the repository.
set -uo pipefail
cd "$(dirname "$0")/.."
# With -trimpath, the build cache also serves a clone in another directory. With -count=1, it never replaces a run of a test.
export GOFLAGS="${GOFLAGS:-} -mod=readonly -trimpath -count=1"
export GOTESTFLAGS=-v # skipped_tests needs the verbose output
# Build the tests without cgo, like the release, so that both use the same compiled packages.
export CGO_ENABLED=0
# Maven runs briefly for each Kafka version, so the JVM's optimizing compiler would only use up CPU time.
export MAVEN_OPTS="-XX:TieredStopAtLevel=1 ${MAVEN_OPTS:-}"
tree_before=$(git status --porcelain)
work=$(mktemp -d)
trap 'cat "$work/failures" 2>/dev/null || true; rm -rf "$work"' EXIT

# Both runs need these programs. Each is given with its Debian package.
programs=(
  gcc=gcc make=make curl=curl jq=jq openssl=openssl zsh=zsh chromium=chromium mvn=maven
  krb5kdc=krb5-kdc kadmin.local=krb5-admin-server kinit=krb5-user
)

missing_packages() { # PROGRAM=PACKAGE...
  local pair
  for pair; do
    PATH=$PATH:/usr/sbin command -v "${pair%=*}" >/dev/null || echo "${pair#*=}"
  done
}

check_java() { # Debian 12 has no package for this version
  local version
  version=$("${JAVA_HOME:+$JAVA_HOME/bin/}javac" -version | grep -oE '[0-9]+' | head -n 1)
  [ "${version:-0}" -ge 25 ] || { echo "The tests on real Kafka need a JDK of Java 25 or later."; return 1; }
}

# step runs a command, and prints one line about it. If the command fails, step also prints the output that explains
# why, and adds a summary to the script's last lines.
step() { # NAME COMMAND...
  local name=$1 start=$SECONDS output=$work/output status=0
  shift
  "$@" >"$output" 2>&1 || status=$?
  cat "$output" >>"$work/log"
  if [ $status = 0 ]; then
    printf 'ok    %4ds  %s\n' $((SECONDS - start)) "$name"
    return
  fi
  printf 'FAIL  %4ds  %s\n' $((SECONDS - start)) "$name"
  local crash='DATA RACE|^panic:|^fatal error:|ThreadSanitizer|^SIG[A-Z]+:|^signal:|^goleak:'
  grep -aE -B 2 -A 12 "Error Trace:|$crash" "$output" | head -n 200 || true # the cause can be far above the end
  grep -aE -B 40 "^--- FAIL|$crash" "$output" | tail -n 300 || true
  echo "--- the last lines:"
  tail -n 60 "$output"
  {
    grep -aE -m 1 -A 15 "Error Trace:|$crash" "$output" | cut -c 1-300 || true
    printf '\nFAILED STEP:    %s\nFAILED COMMAND: %s\n' "$name" "$*"
    sed -nE 's/^ *--- FAIL: ([^ ]+).*/FAILED TEST:    \1/p; s/^FAIL\t([^ \t]+).*/FAILED PACKAGE: \1/p' "$output" | sort -u
  } >>"$work/failures"
  return 1
}

# skipped_tests prints the package and the name of each test that a step has skipped and no step has run. It leaves out
# the tests that belong to the other script, which it recognizes by the reason that they give for skipping.
skipped_tests() { # REASON-REGEXP
  awk -v elsewhere="$1" '
    /^=== (RUN|CONT|NAME) / { test = $3 }
    /^ +[a-z0-9_]+\.go:[0-9]+: / { reason[test] = $0 }
    /^ *--- (PASS|FAIL|SKIP): / { outcome[$3] = $2 }
    /^(ok  |FAIL)\t/ {
      for (test in outcome) {
        if (outcome[test] != "SKIP:") ran[$2 " " test] = 1
        else if (reason[test] !~ elsewhere) skipped[$2 " " test] = reason[test]
      }
      delete outcome
      delete reason
    }
    END { for (test in skipped) if (!(test in ran)) print test skipped[test] }
  ' "$work/log"
}

no_skipped_tests() { # REASON-REGEXP
  local skipped
  skipped=$(skipped_tests "$1") || return
  echo "$skipped"
  [ -z "$skipped" ]
}

no_leftovers() { diff <(echo "$tree_before") <(echo "$(git status --porcelain)"); }

# with_race runs a command with the race detector, which needs cgo. GOFLAGS also applies to the programs that tests build,
# so no package is compiled a second time without -race. Leaving out debug information saves more compile time.
with_race() {
  CGO_ENABLED=1 GOFLAGS="$GOFLAGS -race -gcflags=all=-dwarf=false" "$@"
}
