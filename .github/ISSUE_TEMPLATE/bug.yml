name: Bug report
description: HaAgent does not behave as the manual describes.
body:
  - type: markdown
    attributes:
      value: >-
        Remove passwords and keys from everything that you paste. Report a vulnerability privately, as SECURITY.md
        describes.
  - type: textarea
    attributes:
      label: What happened
      description: What did you do, what did you expect, and what happened instead?
    validations:
      required: true
  - type: textarea
    attributes:
      label: Versions
      description: The output of `haagent --version`, and the versions of PostgreSQL, the DCS and the operating system.
    validations:
      required: true
  - type: textarea
    attributes:
      label: State of the cluster
      description: The output of `haagentctl list`, `haagentctl doctor` and `haagentctl why`.
      render: text
  - type: textarea
    attributes:
      label: Logs
      description: The agent's log from each member, beginning a minute before the problem.
      render: text
  - type: textarea
    attributes:
      label: Configuration
      description: The configuration file, and the output of `haagentctl show-config`.
      render: yaml
