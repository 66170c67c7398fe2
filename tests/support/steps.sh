# shellcheck shell=bash
# Runs the steps of `./dev check`, remembers those that pass, and prints their table.
# ./dev reads this file and provides its variables and helpers.
#
# Each step has a file of its own in build/checks, since several checks may run at once.

# Prints a hash of what a step depends on: the files that git does not ignore, and the TROUPE_ variables, which set the
# sizes of some steps. A commit changes neither. Prints nothing outside of a checkout.
fingerprint() (
  cd "$root" && [[ -e .git ]] || exit 0
  local hash
  hash=$(
    {
      git ls-files -z --cached --others --exclude-standard | sort -zu |
        while IFS= read -rd '' file; do [[ ! -f $file ]] || printf '%s\0' "$file"; done | xargs -0 sha256sum -- &&
        env -0 | sed -zn '/^TROUPE_/p' | sort -z
    } | sha256sum
  ) || exit 0
  echo "${hash%% *}"
)

commit_of_tree() { # a + marks changes that are not committed
  local commit
  commit=$(git -C "$root" rev-parse --short HEAD 2>/dev/null) || commit=-
  [[ -z $(git -C "$root" --no-optional-locks status --porcelain 2>/dev/null) ]] || commit+=+
  echo "$commit"
}

run_step() { # STEP RESUME: adds a row to step_rows. Unless RESUME is empty, an earlier pass on the same tree counts.
  local step=$1 record=$root/build/checks/$1 tree passed_tree='' seconds commit start=$SECONDS result=passed
  tree=$(fingerprint)
  if [[ $2 && -e $record ]]; then read -r passed_tree seconds commit <"$record"; fi
  if [[ $tree && $tree == "$passed_tree" ]]; then
    step_rows+=("$step" 'passed earlier' "$seconds" "$commit")
    return 0
  fi
  rm -f "$record" # A failure or an interruption outweighs an earlier pass.
  commit=$(commit_of_tree)
  say "check: $step"
  (
    [[ $step == [at]san_@(runtime|first|rest) ]] || export TROUPE_FULL_COUNTS=1 # See tests/support/sample_size.hpp.
    "check_$step"
  ) || result=FAILED
  seconds=$((SECONDS - start))
  step_rows+=("$step" "$result" "$seconds" "$commit")
  [[ $result == passed ]] || return 1
  # If the files have changed meanwhile, the step has checked neither tree.
  if [[ $tree && $tree == "$(fingerprint)" ]]; then
    mkdir -p "${record%/*}" && echo "$tree $seconds $commit" >"$record"
  fi
  return 0
}

print_steps() { printf '  %-16s %-14s %8s  %s\n' step result seconds commit "${step_rows[@]}" >&2; }
