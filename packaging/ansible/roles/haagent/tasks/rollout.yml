---
- name: Read the changed configuration
  ansible.builtin.command: "{{ _haagent_ctl }} show-config"
  register: _haagent_written
  changed_when: false
  no_log: true

# The rollout of an interrupted run may still be in progress.
- name: Roll out the settings
  ansible.builtin.command: "{{ _haagent_ctl }} rollout {{ _haagent_rollout_options }}"
  register: _haagent_rollout
  until: "'the rollout is running' not in _haagent_rollout.stderr"
  retries: "{{ _haagent_retries }}"
  delay: 2
  changed_when: "'Steps:' in _haagent_rollout.stdout_lines"
  failed_when: false

# A setting that prevents a start must not stay in the DCS until the next restart or failover.
- name: Undo the settings that a member has rejected
  when: _haagent_rollout.rc != 0 and 'Checks:' in _haagent_rollout.stdout_lines
  block:
    - name: Look for an operator's changes during the rollout
      ansible.builtin.command: "{{ _haagent_ctl }} show-config"
      register: _haagent_present
      changed_when: false
      no_log: true

    - name: Restore the previous dynamic configuration
      ansible.builtin.command:
        cmd: "{{ _haagent_edit }} --replace - --force"
        stdin: "{{ _haagent_shown.stdout }}\n"
      register: _haagent_undone
      changed_when: true
      no_log: true
      when: _haagent_present.stdout == _haagent_written.stdout

    - name: Restore the previous configuration files
      ansible.builtin.copy:
        content: "{{ hostvars[item]._haagent_info.agent_config }}\n"
        dest: /etc/haagent/haagent.yml
        group: postgres
        mode: "0640"
      delegate_to: "{{ item }}"
      loop: "{{ _haagent_members }}"
      when: hostvars[item]._haagent_info.agent_config != ''
      no_log: true
      diff: false

    - name: Load the previous configuration files
      ansible.builtin.systemd:
        name: haagent
        state: reloaded
      delegate_to: "{{ item }}"
      loop: "{{ _haagent_members }}"

    - name: Report the failed rollout
      ansible.builtin.fail:
        msg: >-
          The rollout has failed, so this run's changes to the agents' settings are undone{{ ''
          if _haagent_undone is changed else ', except in the dynamic configuration, which was edited meanwhile' }}.
          Correct the cause, and run the playbook again. {{ _haagent_rollout.stderr | replace(' Nothing was changed.', '') }}

# A pause or a running backup prevents a rollout, but most settings need only a reload.
- name: Check that no rollout was needed
  when: _haagent_rollout.rc != 0
  block:
    - name: Give the agents time to load the settings
      ansible.builtin.wait_for:
        timeout: "{{ 2 * (_haagent_shown.stdout | from_yaml).loop_wait | default(10) | int }}"

    - name: List the pending restarts
      ansible.builtin.import_tasks: wait.yml
      vars:
        _haagent_awaited: []

    - name: Report the pending restarts
      ansible.builtin.fail:
        msg: >-
          The settings are saved, but need a restart of {{ _haagent_pending | join(', ') }}. Run the playbook again when
          a rollout is possible. {{ _haagent_rollout.stderr | replace(' Nothing was changed.', '') }}
      when: _haagent_pending | length > 0
