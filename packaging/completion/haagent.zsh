#compdef haagent
_arguments \
  '--validate-config[Check the configuration and exit]' \
  {-i,--ignore-listen-port}'[Do not report ports that are in use]' \
  {-p,--print}'[Print the validated configuration]' \
  '--generate-sample-config[Write a sample configuration]' \
  '--generate-config[Write a configuration for a running server]' \
  '--dsn[The connection string of the running server]:connection string:' \
  '--show-tuning[Print the parameters that fit this host]' \
  '--follow-leader[Keep a PgBouncer on this host pointed to the leader]' \
  '--version[Print the version]' \
  {-h,--help}'[Print the usage]' \
  ':command or configuration file:{compadd init join token remove-host leave renew rekey; _files}'
