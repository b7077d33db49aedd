# Completion of haagent for bash.
_haagent() {
  local word=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]}
  local options='--validate-config --ignore-listen-port --print --generate-sample-config --generate-config --dsn'
  COMPREPLY=()
  if [[ $previous == --dsn ]]; then
    compopt +o default
  elif ((COMP_CWORD == 1)) && [[ $word != -* ]]; then
    mapfile -t COMPREPLY < <(compgen -W 'init join token remove-host leave renew rekey' -- "$word")
  elif [[ $word == -* ]]; then
    mapfile -t COMPREPLY < <(compgen -W "$options --show-tuning --follow-leader --version --help" -- "$word")
  fi
}
complete -o default -F _haagent haagent
