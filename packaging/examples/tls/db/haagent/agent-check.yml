
# Answers the agent checks of HAProxy.
haagent:
  haproxy:
    agent_check_port: 8009
