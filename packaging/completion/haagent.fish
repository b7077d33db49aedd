# Completion of haagent for fish.
complete -c haagent -l validate-config -d 'Check the configuration and exit'
complete -c haagent -s i -l ignore-listen-port -d 'Do not report ports that are in use'
complete -c haagent -s p -l print -d 'Print the validated configuration'
complete -c haagent -l generate-sample-config -d 'Write a sample configuration'
complete -c haagent -l generate-config -d 'Write a configuration for a running server'
complete -c haagent -l dsn -x -d 'The connection string of the running server'
complete -c haagent -l version -d 'Print the version'
complete -c haagent -s h -l help -d 'Print the usage'
