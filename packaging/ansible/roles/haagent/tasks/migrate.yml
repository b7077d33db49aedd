---
- name: Identify the operating system
  ansible.builtin.import_tasks: platform.yml

- name: Fetch HaAgent's package
  ansible.builtin.import_tasks: fetch_package.yml

- name: Read Patroni's service
  ansible.builtin.systemd:
    name: "{{ haagent_patroni_service }}"
  register: _haagent_patroni
  # The result includes the service's environment.
  no_log: true

- name: Look for HaAgent's configuration
  ansible.builtin.stat:
    path: /etc/haagent/haagent.yml
  register: _haagent_link

- name: Check Patroni's service
  ansible.builtin.assert:
    that: item.holds | bool
    fail_msg: "{{ item.advice }} Nothing was changed."
    quiet: true
  loop:
    - name: configuration
      holds: "{{ _haagent_patroni.status.LoadState == 'loaded' and _haagent_patroni_file != '' }}"
      advice: The service {{ haagent_patroni_service }} or its file was not found. Set haagent_patroni_service or haagent_patroni_config.
    - name: KillMode
      holds: "{{ _haagent_patroni.status.KillMode == 'process' or _haagent_patroni.status.LoadState != 'loaded' }}"
      advice: Stopping {{ haagent_patroni_service }} would stop PostgreSQL. Add KillMode=process with 'systemctl edit'.
    - name: link
      holds: "{{ _haagent_link.stat.lnk_target | default('') == _haagent_patroni_file or not _haagent_link.stat.exists and haagent_migrate_to == 'haagent' }}"
      advice: /etc/haagent/haagent.yml is not a link to Patroni's file, so this host was set up in another way.
  loop_control:
    label: "{{ item.name }}"

- name: Report what check mode cannot simulate
  ansible.builtin.debug:
    msg: A real run would install HaAgent, validate {{ _haagent_patroni_file }}, and exchange the agents during a pause.
  changed_when: (_haagent_patroni.status.ActiveState == 'active') == (haagent_migrate_to == 'haagent')
  when: ansible_check_mode

- name: Install HaAgent beside Patroni
  ansible.builtin.include_tasks: migrate_install.yml
  when: not ansible_check_mode and haagent_migrate_to == 'haagent' and _haagent_patroni.status.ActiveState == 'active'

- name: Exchange the agents
  ansible.builtin.include_tasks: migrate_cluster.yml
  vars:
    _haagent_ctl: "{{ _haagent_with_environment }} /usr/bin/haagentctl -c /etc/haagent/haagent.yml"
    _haagent_new_service: "{{ 'haagent' if haagent_migrate_to == 'haagent' else haagent_patroni_service }}"
    _haagent_old_service: "{{ haagent_patroni_service if haagent_migrate_to == 'haagent' else 'haagent' }}"
    _haagent_migrated: >-
      {{ _haagent_running | selectattr('Agent', 'defined') | selectattr('Agent', 'search', '(?i)^' ~ haagent_migrate_to)
         | map(attribute='Member') | list }}
    _haagent_pause_marker: /etc/haagent/paused-for-migration
  when: not ansible_check_mode
