---
- name: Change the cluster's settings
  when: _haagent_is_first
  vars:
    _haagent_edit: "{{ _haagent_ctl }} edit-config --apply - --reason Ansible"
  block:
    # Settings that the role has never made, such as a pause, stay as they are.
    - name: Update the dynamic configuration
      ansible.builtin.command:
        cmd: "{{ _haagent_edit }} {{ '' if ansible_check_mode else '--force' }}"
        stdin: "{{ _haagent_dynamic_config | haagent.cluster.merge_patch(_haagent_info.dynamic_config) | to_json(vault_to_text=true) }}\n"
      register: _haagent_edited
      changed_when: "'Not changed' not in _haagent_edited.stdout"
      failed_when: false
      check_mode: false
      no_log: true

    - name: Report a rejected setting
      ansible.builtin.fail:
        msg: "Check haagent_parameters and haagent_dynamic_config. {{ _haagent_edited.stderr }}"
      when: _haagent_edited.rc != 0 and 'Use --force' not in _haagent_edited.stdout

    - name: Restart the members that need it
      when:
        - not ansible_check_mode
        - _haagent_edited is changed or _haagent_listed | selectattr('Pending restart', 'defined') | list | length > 0
          or _haagent_members | map('extract', hostvars, '_haagent_configured') | select('changed') | list | length > 0
      block:
        - name: Wait for an operation that is still running
          ansible.builtin.command: "{{ _haagent_ctl }} operation status --wait"
          changed_when: false
          failed_when: false

        - name: Roll out the settings
          ansible.builtin.command: "{{ _haagent_ctl }} rollout --force --reason Ansible"
          register: _haagent_rollout
          changed_when: "'Steps: None' not in _haagent_rollout.stdout"

      # A setting that prevents a start must not stay in the DCS until the next restart or failover.
      rescue:
        - name: Restore the previous dynamic configuration
          ansible.builtin.command:
            cmd: "{{ _haagent_edit }} --force"
            stdin: "{{ _haagent_info.dynamic_config | haagent.cluster.merge_patch(_haagent_dynamic_config) | to_json }}\n"
          changed_when: true
          no_log: true
          when: _haagent_info.dynamic_config | length > 0

        - name: Report the failed rollout
          ansible.builtin.fail:
            msg: "The rollout has failed, so the dynamic configuration is as before. {{ _haagent_rollout.stderr }}"

- name: Record the applied dynamic configuration
  ansible.builtin.copy:
    content: "{{ _haagent_dynamic_config | to_nice_json(vault_to_text=true) }}\n"
    dest: "{{ _haagent_state_dir }}/dynamic.json"
    mode: "0600"
  diff: false
  no_log: true
  when: _haagent_info.dynamic_config != _haagent_dynamic_config
