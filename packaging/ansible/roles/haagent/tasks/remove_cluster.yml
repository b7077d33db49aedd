---
- name: Identify the operating system
  ansible.builtin.import_tasks: platform.yml

- name: Check the name of the cluster
  ansible.builtin.assert:
    that:
      - haagent_remove_cluster == haagent_cluster
      - haagent_delete_data in ['', haagent_cluster]
      - ansible_play_batch | sort == groups[haagent_group] | sort
    fail_msg: >-
      haagent_remove_cluster must be {{ haagent_cluster }}, and so must haagent_delete_data if it is set. The play must
      have all hosts of the group. Nothing was changed.
    quiet: true

- name: Read what the role has set up on the host
  ansible.builtin.slurp:
    src: "{{ _haagent_state_dir }}/host.json"
  failed_when: false
  register: _haagent_leaving_file

- name: Look for an agent
  ansible.builtin.stat:
    path: /etc/haagent/haagent.yml
  register: _haagent_agent_config

- name: Check that the role has set up this host for this cluster
  ansible.builtin.assert:
    that: _haagent_leaving_record | length > 0 or not (_haagent_agent_config.stat.exists or 'content' in _haagent_leaving_file)
    fail_msg: >-
      The playbook deploy has not set up this host as {{ inventory_hostname }} of the cluster {{ haagent_cluster }}.
      Restore the names in the inventory, or remove the host from it. Nothing was changed.
    quiet: true

- name: Note whether any host has been set up
  ansible.builtin.set_fact:
    _haagent_has_records: >-
      {{ ansible_play_hosts | map('extract', hostvars, '_haagent_leaving_file') | selectattr('content', 'defined') | list | length > 0 }}

- name: Remove the cluster from this host
  when: _haagent_leaving_record | length > 0
  block:
    - name: Stop the services of the member
      ansible.builtin.import_tasks: stop_member.yml

    # The file is missing if an earlier run was interrupted after this task.
    - name: Delete the cluster's keys from an existing DCS
      ansible.builtin.command:
        cmd: "{{ _haagent_ctl }} remove {{ haagent_cluster }}"
        stdin: "{{ haagent_cluster }}\nYes I am aware\n"
        removes: /etc/haagent/haagent.yml
      register: _haagent_removed_keys
      # The lock of a leader that was killed stays for up to ttl.
      until: "'currently is healthy' not in _haagent_removed_keys.stdout"
      retries: "{{ _haagent_retries }}"
      delay: 2
      when: haagent_dcs | length > 0

    - name: Clean up the host
      ansible.builtin.import_tasks: clean_host.yml

- name: Delete the secrets on the controller # noqa: run-once[task]
  ansible.builtin.file:
    path: "{{ item }}"
    state: absent
  loop: "{{ [_haagent_client_passwords] + ([] if haagent_ca_key else [_haagent_generated_key_file]) }}"
  delegate_to: localhost
  become: false
  run_once: true
  when: _haagent_has_records | bool

- name: Look for data that remains
  ansible.builtin.import_tasks: find_data.yml

- name: Note the directories that remain
  ansible.builtin.set_fact:
    _haagent_remaining_data: >-
      {{ _haagent_found_data.results | map(attribute='files', default=[]) | flatten
         | rejectattr('isreg') | map(attribute='path') | sort }}

- name: Show the result # noqa: run-once[task]
  ansible.builtin.debug:
    msg: >-
      {% if not _haagent_has_records | bool %}No host of this inventory has been set up, so nothing was removed.
      {% elif ansible_check_mode %}The checks have passed. Nothing was removed.
      {% else %}The cluster {{ haagent_cluster }} is removed. The packages and the backups remain.
      {% for host in ansible_play_hosts if hostvars[host]._haagent_remaining_data %}{{ host }} still has
      data in {{ hostvars[host]._haagent_remaining_data | join(', ') }}.
      {% else %}No host has a data directory any more.{% endfor %}{% endif %}
  run_once: true
