---
# Until the next deploy, another run repeats the saved recovery instead of replacing etcd again.
- name: Plan the recovery
  ansible.builtin.set_fact:
    _haagent_plan: "{{ _haagent_host.recovery if 'old_etcd' in _haagent_host.recovery else _haagent_new_plan }}"
  vars:
    _haagent_known_addresses: >-
      {{ (_haagent_info.agent_config | from_yaml).etcd3.hosts | map('regex_replace', ':.*', '') | list
         + _haagent_info.agent_config | regex_findall('replication replicator ([0-9.]+)/32') }}
    _haagent_new_plan:
      number: "{{ _haagent_host.recovery.number + 1 }}"
      token: "{{ _haagent_common_name }}-{{ (2**62) | random }}"
      lost: "{{ _haagent_known_addresses | difference([_haagent_host.address]) | sort }}"

- name: Check that all other hosts are named
  ansible.builtin.assert:
    that: _haagent_plan.lost | length <= haagent_lost.split(',') | unique | length
    fail_msg: The cluster also has {{ _haagent_plan.lost | join(', ') }}. Name each of these hosts in haagent_lost. Nothing was changed.
    quiet: true

- name: Check that the lost hosts are off
  ansible.builtin.command: "{{ _haagent_ctl }} recover --lost {{ _haagent_plan.lost | join(' --lost ') }}"
  register: _haagent_preview
  changed_when: false
  failed_when:
    - _haagent_preview.rc != 0
    - not ('old_etcd' in _haagent_plan and _haagent_preview.stderr is search('has a quorum|has already replaced'))
  check_mode: false

- name: Show what may be lost
  ansible.builtin.debug:
    msg: "{{ _haagent_preview.stdout.split('Nothing was changed')[0].splitlines() or 'This run repeats the last recovery.' }}"

- name: Replace etcd, and promote the member
  when: not ansible_check_mode
  vars:
    _haagent_old_etcd: "{{ [_haagent_plan.old_etcd] if 'old_etcd' in _haagent_plan else _haagent_preview.stdout | regex_findall('--old-etcd ([0-9a-f]+)') }}"
    _haagent_started: "{{ _haagent_plan | combine({'number': _haagent_plan.number | int, 'old_etcd': _haagent_old_etcd[0]}) }}"
  block:
    - name: Check that the old etcd is known
      ansible.builtin.assert:
        that: _haagent_old_etcd | length == 1
        fail_msg: "{{ _haagent_data_dir }}.haagent-record lacks the ID of etcd. Follow the manual's procedure without Ansible."
        quiet: true

    - name: Find the commands for etcd
      ansible.builtin.include_tasks: host_commands.yml

    - name: Record the start of the recovery
      ansible.builtin.import_tasks: recovery_record.yml
      vars:
        _haagent_saved: "{{ _haagent_started | combine({'is_pending': true}) }}"

    # A returned primary passes its health check until it is fenced.
    - name: Remove the lost hosts from HAProxy
      ansible.builtin.replace:
        path: /etc/haproxy/haproxy.cfg
        regexp: "^ *server [^ ]+ ({{ _haagent_plan.lost | map('regex_escape') | join('|') }}):.*\n"
        validate: haproxy -c -f %s
      changed_when: true
      notify: Reload HAProxy
      when: "'haproxy' in _haagent_host.applied"

    - name: Apply the settings of HAProxy
      ansible.builtin.meta: flush_handlers

    - name: Give the agent only the new etcd
      ansible.builtin.copy:
        content: |
          # Managed by Ansible.
          {{ _haagent_info.agent_config | from_yaml | combine(_haagent_section, recursive=true) | to_nice_yaml(indent=2, width=200, sort_keys=false) }}
        dest: /etc/haagent/haagent.yml
        group: postgres
        mode: "0640"
      vars:
        _haagent_section: {etcd3: {hosts: ["{{ _haagent_host.address }}:{{ _haagent_ports.etcd }}"]}}
      no_log: true
      diff: false

    - name: Replace etcd, promote the member, and wait until it has committed a write
      ansible.builtin.command: >-
        /usr/bin/haagent init --recover --prepared --lost {{ _haagent_plan.lost | join(',') }} --old-etcd {{ _haagent_started.old_etcd }}
      changed_when: true

    - name: Record the end of the recovery
      ansible.builtin.import_tasks: recovery_record.yml
      vars:
        _haagent_saved: "{{ _haagent_started | combine({'is_pending': false}) }}"

    - name: Show the result
      ansible.builtin.debug:
        msg:
          - "{{ inventory_hostname }} is the primary, and has committed a test write."
          - It has no standby. Start the lost hosts where it can reach them, or replace them in the inventory, and run deploy.
