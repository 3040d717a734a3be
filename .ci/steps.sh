# shellcheck shell=bash
# The driver of .ci/run, .ci/long and .ci/release. A script declares its steps with `step`, and then calls `run_steps "$@"`.

names=()
declare -A limits commands prerequisites kinds results
signals=0 niceness=0 extra_minutes=0 background_pid=''
needs='' when=always budget=0 passes=''

# step NAME MINUTES COMMAND...: declares a step with a time limit. The command may be a function.
# The variable `needs` names earlier steps to run first. The variable `when` says what a run without arguments does with the step:
#   always      It runs.
#   background  It runs at the lowest priority, beside the later steps of other kinds, which must not need it.
#   rotating    It runs in .ci/long with some seeds.
#   release     It runs in .ci/release.
#   needed      It runs only if another step needs it.
# A step of two scripts has a value for each, as in `rotating,release`.
step() {
  names+=("$1")
  limits[$1]=$2
  prerequisites[$1]=$needs
  kinds[$1]=$when
  commands[$1]=$(printf '%q ' "${@:3}")
}

# conda_install NAME PACKAGE...: installs packages of conda-forge in target/tools/NAME, and adds them to the end of the PATH.
conda_install() {
  local home=$PWD/target/tools/$1
  [ -x "$home/bin/$1" ] || micromamba create --yes --quiet --prefix "$home" --channel conda-forge "${@:2}"
  PATH=$PATH:$home/bin
}

# with_shells COMMAND...: runs a command with zsh and fish, against which the tests check the quoting of displayed commands.
with_shells() {
  if ! command -v zsh >/dev/null || ! command -v fish >/dev/null; then
    conda_install fish fish zsh
  fi
  "$@"
}

# Ends the remaining processes of the current step. They get 20 seconds to stop their own servers, or until a second Ctrl-C.
end_processes() {
  if kill -TERM -- "-$group" 2>/dev/null; then
    echo "Stopping the remaining processes of the step"
    for _ in {1..100}; do
      if ((signals > 1)) || ! kill -0 -- "-$group" 2>/dev/null; then break; fi
      sleep 0.2 || true
    done
    kill -KILL -- "-$group" 2>/dev/null || true
  fi
}

# Runs a command line with a limit in minutes. It gets a shell of its own, in which `set -e` applies whatever the caller does.
run_limited() {
  # Job control gives it a process group, and keeps Bash from making it ignore SIGINT.
  set -m
  nice -n "$niceness" timeout --kill-after=30s "$1m" \
    bash -euo pipefail -c "$(declare -f); clock=\$1; trap 'times >\"\$clock\"' EXIT; $2" step "$clock" </dev/null &
  group=$!
  set +m
  wait "$group"
}

# Prints the commit, the uncommitted changes, and a checksum of the files' times, which reveals an edit that was undone.
tree_state() {
  git rev-parse HEAD
  git --no-optional-locks status --porcelain --untracked-files=normal
  git ls-files -z | xargs -0 stat --format=%y -- | cksum
}

# Sets `initial_commit`, and also `initial_tree` if there are no uncommitted changes.
note_tree() {
  local changes
  initial_commit=unknown initial_tree=''
  [ -e .git ] || return 0
  initial_commit=$(git rev-parse --short=8 HEAD)
  changes=$(git status --porcelain --untracked-files=normal)
  [ -n "$changes" ] || initial_tree=$(tree_state)
}

# Prints the commit at the start of the run, with `+changes` unless the working tree has matched it since then.
tested_commit() {
  if [ -n "$initial_tree" ] && [ "$(tree_state)" = "$initial_tree" ]; then
    echo "$initial_commit"
  else
    echo "$initial_commit+changes"
  fi
}

# Whether the script keeps its results, and the working tree differs from that at its start.
tree_has_changed() {
  [ -n "$passes" ] && [ "$(tree_state)" != "$initial_tree" ]
}

# record NAME SECONDS CPU_SECONDS RESULT: adds the result of a step to the file of this run, with the time, the commit and any seed.
record() {
  results[$1]=$4
  printf '%s\t%s\t%s\t%s\t%s\t%s\n' "${suite:?}" "$@" "$(date -u +%FT%TZ) $(tested_commit)${SEED:+ $SEED}" >>"$run_record"
}

# Runs a step after its prerequisites, unless this run has its result already.
run_step() {
  local name=$1 limit=$((limits[$1] + extra_minutes)) needed missing='' status=0 result=passed start wall=0 cpu=0
  [ -z "${results[$name]:-}" ] || return 0
  for needed in ${prerequisites[$name]}; do
    run_step "$needed"
    [ "${results[$needed]}" = passed ] || missing=$needed
  done
  if ((signals > 0)); then
    result="FAILED: not run, after an interrupt"
  elif [ -n "$missing" ]; then
    result="FAILED: not run, since $missing has failed"
  elif tree_has_changed; then
    result="FAILED: not run, since the working tree has changed"
  else
    echo "==> $name (limit $limit min)"
    [ -z "$passes" ] || rm -f "$passes/$name"
    : >"$clock"
    start=$SECONDS
    run_limited "$limit" "${commands[$name]}" || status=$?
    wall=$((SECONDS - start))
    end_processes
    cpu=$(awk -F '[ms]' '{ sum += ($1 + $3) * 60 + $2 + $4 } END { printf "%d", sum }' "$clock")
    if ((signals > 0)); then
      result="FAILED: interrupted"
    elif ((status != 0 && wall + 1 >= limit * 60)); then
      result="FAILED: did not end within $limit min"
    elif ((status != 0)); then
      result="FAILED: exit code $status"
    elif tree_has_changed; then
      git status --short
      result="FAILED: the working tree has changed"
    elif [ -n "$passes" ]; then
      touch "$passes/$name"
    fi
  fi
  record "$name" "$wall" "$cpu" "$result"
  ((signals > 0)) || echo "<== $name: $result ($wall s, $cpu s CPU)"
}

# Counts a signal, and passes it on to the background steps.
interrupt() {
  signals=$((signals + 1))
  [ -z "$background_pid" ] || kill -TERM "$background_pid" 2>/dev/null || true
}

# Runs all background steps in turn. Their limits are longer, since the other steps may leave them no processor time.
run_background() {
  local name niceness=19 extra_minutes=30 clock=$clock-background
  trap interrupt HUP INT TERM
  for name in "${names[@]}"; do
    [ "${kinds[$name]}" != background ] || run_step "$name"
  done
}

start_background() {
  echo "==> The background steps start, and write to $run_record.log"
  set -m
  run_background >"$run_record.log" 2>&1 </dev/null &
  background_pid=$!
  set +m
}

# Waits for the background steps, and prints their output. `summarize` reports a step that has left no result.
join_background() {
  echo "==> Waiting for the background steps"
  while kill -0 "$background_pid" 2>/dev/null; do
    wait "$background_pid" || true
  done
  background_pid=''
  cat "$run_record.log"
}

# Leaves each step of two scripts with the value of `when` that applies to this script.
select_kinds() {
  local name kind
  for name in "${names[@]}"; do
    for kind in ${selection:?}; do
      [[ ,${kinds[$name]}, != *,$kind,* ]] || kinds[$name]=$kind
    done
  done
}

print_declarations() {
  local name
  for name in "${names[@]}"; do
    echo "$name ${kinds[$name]} ${limits[$name]} ${prerequisites[$name]}"
  done
}

# Passes the declared steps to a command of times.py.
plan() {
  print_declarations | python3 .ci/times.py "$1" "$suite" "$selection" "$budget" "${SEED:-0}"
}

# Prints the expected time of a step and its prerequisites, without those that have run.
pending_seconds() {
  local needed sum=0
  [ -n "${results[$1]:-}" ] || sum=${expected[$1]}
  for needed in ${prerequisites[$1]}; do
    sum=$((sum + $(pending_seconds "$needed")))
  done
  echo "$sum"
}

# Adds the steps that the arguments name to `chosen`. `fuzz` selects the step of that name, or else all steps named `fuzz-*`.
parse_arguments() {
  local name word count usage="usage: ${SEED:+[SEED=N] }$script [--list | --plan | --status | STEP...]"
  for word; do
    case $word in
      --list | --plan) plan "${word#--}"; exit ;;
      --status) print_declarations | python3 -B .ci/status.py "$script" "$suite" "$selection" "$budget"; exit ;;
      -h | --help) echo "$usage" && exit ;;
      -*) echo "$usage" >&2 && exit 2 ;;
    esac
    count=${#chosen[@]}
    for name in "${names[@]}"; do
      if [[ $name == "$word" || ($name == "$word"-* && -z ${limits[$word]:-}) ]]; then chosen+=("$name"); fi
    done
    if ((${#chosen[@]} == count)); then
      echo "$script has no step '$word'; see --list of .ci/run, .ci/long and .ci/release" >&2
      exit 2
    fi
  done
}

# Refuses uncommitted changes, whose results would be attributed to the commit.
prepare_passes() {
  local changes
  changes=$(git status --porcelain --untracked-files=normal)
  if [ -n "$changes" ]; then
    printf '%s\n' "$changes" "$script keeps its results by commit. Commit these changes, or run single steps with .ci/long STEP." >&2
    exit 2
  fi
  mkdir -p "$passes"
}

# Prints the results, and exits with 1 if a step has failed.
summarize() {
  local name result passed=0 failed=() deferred=()
  for name in "${chosen[@]}"; do
    grep -qF $'\t'"$name"$'\t' "$run_record" || record "$name" 0 0 "FAILED: no result"
  done
  while IFS=$'\t' read -r _ name _ _ result _; do
    case $result in
      passed*) passed=$((passed + 1)) ;;
      deferred*) deferred+=("$name") ;;
      *) failed+=("$name") ;;
    esac
  done <"$run_record"
  echo
  awk -F '\t' '{ printf "%-42s %5d s %5d s CPU  %s\n", $2, $3, $4, $5 }' "$run_record"
  printf '%s\n' "" "Total: $((SECONDS / 60)) min $((SECONDS % 60)) s. The times are in $run_record"
  ((budget == 0 || SECONDS <= budget * 60)) || echo "The run has exceeded the budget of $budget min."
  ((${#deferred[@]} == 0)) || echo "Run the deferred steps with: ${SEED:+SEED=$SEED }$script ${deferred[*]}"
  echo "steps: $passed passed, ${#failed[@]} failed${deferred[0]:+, ${#deferred[@]} deferred}"
  if ((${#failed[@]} > 0)); then
    echo "Repeat with: ${SEED:+SEED=$SEED }$script ${failed[*]}"
    exit 1
  fi
}

# Runs the named steps one after another, or else the script's own. It reads these variables:
#   suite      The name of the declared steps in times.tsv.
#   selection  The values of `when` that the script's own steps have.
#   budget     The minutes that a run should take, or 0. A rotating step that is expected to end later is deferred.
#   passes     A directory with a file for each step that has passed and need not run again, or empty.
run_steps() {
  local chosen=() name seconds planned script=.ci/${0##*/}
  local -A expected
  select_kinds
  parse_arguments "$@"
  if (($# == 0)); then
    planned=$(plan select)
    while read -r name seconds; do
      [ "${kinds[$name]}" = needed ] || chosen+=("$name")
      expected[$name]=$seconds
    done <<<"$planned"
  fi
  note_tree
  [ -z "$passes" ] || prepare_passes
  mkdir -p target/ci
  run_record=target/ci/${0##*/}-$(date -u +%Y%m%dT%H%M%S)-$$.tsv
  : >"$run_record"
  clock=$(mktemp)
  # A child that is terminated just after its fork runs this trap too, and must leave the files to the script.
  trap '((BASHPID != $$)) || rm -f "$clock" "$clock-background"' EXIT
  trap interrupt HUP INT TERM
  [ -z "${SEED:-}" ] || echo "SEED=$SEED"
  for name in "${chosen[@]}"; do
    if [ -n "${results[$name]:-}" ]; then
      continue
    elif [[ -n $passes && -e $passes/$name && " ${prerequisites[*]} " != *" $name "* ]]; then
      # An earlier pass does not count for a prerequisite, since its files may be gone, or be those of another commit.
      record "$name" 0 0 "passed earlier"
    elif (($# == 0)) && [ "${kinds[$name]}" = background ]; then
      [ -n "$background_pid" ] || start_background
    elif (($# == 0 && budget > 0)) && [ "${kinds[$name]}" = rotating ] && ((SECONDS + $(pending_seconds "$name") > budget * 60)); then
      record "$name" 0 0 "deferred: no time is left"
    else
      run_step "$name"
    fi
  done
  [ -z "$background_pid" ] || join_background
  summarize
}
