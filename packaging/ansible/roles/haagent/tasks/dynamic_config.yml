---
# A later run must be able to remove these settings even if this one stops.
- name: Record the settings that the role may have made
  ansible.builtin.import_tasks: record_settings.yml
  vars:
    _haagent_recorded: "{{ _haagent_info.dynamic_config | combine(_haagent_dynamic_config, recursive=true) }}"

- name: Change the cluster's settings
  when: _haagent_is_first
  vars:
    _haagent_edit: "{{ _haagent_ctl }} edit-config --apply - --reason Ansible"
    # Settings that the role has never made, such as a pause, stay as they are.
    _haagent_patch: "{{ _haagent_dynamic_config | haagent.cluster.merge_patch(_haagent_info.dynamic_config) }}"
    _haagent_pending: "{{ _haagent_listed | selectattr('Pending restart', 'defined') | map(attribute='Member') | list }}"
  block:
    - name: Read the dynamic configuration
      ansible.builtin.command: "{{ _haagent_ctl }} show-config"
      register: _haagent_shown
      changed_when: false
      no_log: true

    - name: Update the dynamic configuration
      ansible.builtin.command:
        cmd: "{{ _haagent_edit }} {{ '' if ansible_check_mode else '--force' }}"
        stdin: "{{ _haagent_patch | to_json(vault_to_text=true) }}\n"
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
      ansible.builtin.include_tasks: rollout.yml
      when:
        - not ansible_check_mode
        - _haagent_edited is changed or _haagent_pending | length > 0
          or _haagent_members | map('extract', hostvars, '_haagent_configured') | select('changed') | list | length > 0

- name: Record the settings that the role has made
  ansible.builtin.import_tasks: record_settings.yml
  vars:
    _haagent_recorded: "{{ _haagent_dynamic_config }}"
