---
- name: Query the DCS from a temporary directory
  check_mode: false
  diff: false
  block:
    - name: Create a temporary directory
      ansible.builtin.tempfile:
        state: directory
        # /tmp is often mounted with noexec.
        path: /var/lib
      register: _haagent_temporary
      changed_when: false

    - name: Write the settings of the DCS
      ansible.builtin.copy:
        content: "{{ haagent_dcs | combine({'scope': haagent_cluster}) | to_json(vault_to_text=true) }}\n"
        dest: "{{ _haagent_temporary.path }}/dcs.yml"
        mode: "0600"
      changed_when: false
      no_log: true

    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ _haagent_package_file }}"
        dest: "{{ _haagent_temporary.path }}/{{ _haagent_package_name }}"
        mode: "0600"
      changed_when: false
      when: not _haagent_host.has_agent

    - name: Read the cluster's keys
      ansible.builtin.shell:
        cmd: "{{ '' if _haagent_host.has_agent else _haagent_unpack_command ~ ' && .' }}/usr/bin/haagentctl -c dcs.yml list"
        chdir: "{{ _haagent_temporary.path }}"
      register: _haagent_keys
      changed_when: false
      failed_when: "'Cluster: ' not in _haagent_keys.stdout"
      tags: [skip_ansible_lint]

  always:
    - name: Remove the temporary directory
      ansible.builtin.file:
        path: "{{ _haagent_temporary.path }}"
        state: absent
      changed_when: false

- name: Check that the keys belong to this cluster
  ansible.builtin.assert:
    that: _haagent_found == _haagent_expected or _haagent_found == 'initializing' and _haagent_host.has_agent_config
    fail_msg: >-
      In this DCS, the system identifier of the cluster {{ haagent_cluster }} is '{{ _haagent_found }}', but on the
      hosts it is '{{ _haagent_expected }}'. Correct haagent_dcs, or choose another haagent_cluster for a new cluster.
      Nothing was changed.
    quiet: true
  vars:
    _haagent_found: "{{ _haagent_keys.stdout | regex_findall('Cluster: [^ ]+ [(]([^)]+)') | first | default('uninitialized') }}"
    _haagent_expected: "{{ _haagent_with_data | map(attribute='system_id') | first | default('uninitialized') }}"
