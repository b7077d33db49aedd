name: Proposal
description: Suggest a change or a feature.
body:
  - type: markdown
    attributes:
      value: >-
        Proposals are judged by safety first, and then by availability, simplicity and speed.
  - type: textarea
    attributes:
      label: Problem
      description: What are you trying to do, and how do you do it today?
    validations:
      required: true
  - type: textarea
    attributes:
      label: Proposed change
      description: What should HaAgent do, also if a host or the DCS fails at that moment?
