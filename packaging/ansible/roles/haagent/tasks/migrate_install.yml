---
- name: Install HaAgent, which starts nothing
  ansible.builtin.import_tasks: agent_package.yml

- name: Link Patroni's file
  ansible.builtin.file:
    src: "{{ _haagent_patroni_file }}"
    dest: /etc/haagent/haagent.yml
    state: link
    follow: false

- name: Read Patroni's environment
  ansible.builtin.command: xargs --null --max-args 1 --arg-file /proc/{{ _haagent_patroni.status.MainPID }}/environ
  register: _haagent_environment
  changed_when: false
  no_log: true

- name: Give HaAgent the same environment
  ansible.builtin.template:
    src: haagent.env.j2
    dest: /etc/haagent/haagent.env
    mode: "0600"
    force: false
  diff: false

- name: Read HaAgent's service
  ansible.builtin.systemd:
    name: haagent
  register: _haagent_service
  no_log: true

- name: Check that both services have the same user
  ansible.builtin.assert:
    that: _haagent_service.status.User == _haagent_patroni.status.User | default('root')
    fail_msg: Patroni runs as another user than haagent.service. Set User and Group with 'systemctl edit haagent'.
    quiet: true

- name: Validate Patroni's file for HaAgent
  ansible.builtin.command: >-
    {{ _haagent_with_environment }} --uid {{ _haagent_service.status.User }}
    /usr/bin/haagent --validate-config --ignore-listen-port /etc/haagent/haagent.yml
  register: _haagent_validation
  changed_when: false

- name: Show the differences that affect this cluster
  ansible.builtin.debug:
    msg: "{{ _haagent_validation.stdout_lines + _haagent_validation.stderr_lines }}"
