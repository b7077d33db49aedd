---
- name: Read the packaged settings for the service
  ansible.builtin.slurp:
    src: /usr/share/haagent/examples/{{ item }}.conf
  loop: "{{ ['hardening' if haagent_hardening | bool else '', 'floating-ip' if haagent_floating_ip else ''] | select | list }}"
  register: _haagent_drop_ins

# Comment lines are omitted, so that a reworded comment in a new package does not restart PostgreSQL.
- name: Adapt the agent's service
  ansible.builtin.copy:
    content: |
      # Managed by Ansible. The files in /usr/share/haagent/examples explain these settings.
      {% for file in _haagent_drop_ins.results %}
      {% for line in (file.content | b64decode).splitlines() | select('match', '[^#]') %}
      {{ line }}
      {% endfor %}
      {% endfor %}
    dest: /etc/systemd/system/haagent.service.d/ansible.conf
    mode: "0644"
  register: _haagent_unit
  notify: Reload systemd

# This setting has its own file, because it takes effect without a restart.
- name: Start the agent only after its volumes are mounted
  ansible.builtin.copy:
    content: |
      # Managed by Ansible.
      [Unit]
      RequiresMountsFor={{ [_haagent_data_dir, _haagent_wal_dir] | select | map('quote') | join(' ') }}
    dest: /etc/systemd/system/haagent.service.d/ansible-mounts.conf
    mode: "0644"
  notify: Reload systemd

- name: Find out whether the service needs a restart
  ansible.builtin.set_fact:
    _haagent_needs_restart: "{{ 'haagent' in _haagent_host.active and (_haagent_unit is changed or 'haagent-unit' in _haagent_host.unapplied) }}"

- name: Record that the service will start with these settings
  ansible.builtin.file:
    path: "{{ _haagent_state_dir }}/haagent-unit.applied"
    state: touch
    mode: "0600"
  when: "'haagent' not in _haagent_host.active"

- name: Configure the agent
  ansible.builtin.template:
    src: haagent.yml.j2
    dest: /etc/haagent/haagent.yml
    group: postgres
    mode: "0640"
    validate: haagent --validate-config --ignore-listen-port %s
  # These variables can hold secrets.
  diff: "{{ ansible_diff_mode and not (haagent_dcs or haagent_local_config or haagent_dynamic_config) }}"
  register: _haagent_configured
  notify: Reload the agent

- name: Enable the agent
  ansible.builtin.systemd:
    name: haagent
    enabled: true
  register: _haagent_service
  changed_when: _haagent_service is changed or 'haagent' in _haagent_host.unapplied or 'haagent' not in _haagent_host.active
  notify: Reload the agent

# If the DCS has lost its keys, a member without data that started first would create a new cluster.
- name: Start or reload the agents that have data
  ansible.builtin.include_tasks: agent_start.yml
  when: _haagent_host.system_id != '' or _haagent_is_first

- name: Start or reload the other agents
  ansible.builtin.include_tasks: agent_start.yml
  when: not (_haagent_host.system_id != '' or _haagent_is_first)
