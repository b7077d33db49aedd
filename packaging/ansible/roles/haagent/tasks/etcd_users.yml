---
# etcd 3.4 has no "auth status". The certificate of the server belongs to no user.
- name: Find out whether etcd checks permissions
  ansible.builtin.command: "{{ _haagent_etcdctl }} --cert /etc/haagent/tls/etcd.pem --key /etc/haagent/tls/etcd.pem get /"
  register: _haagent_etcd_anonymous
  changed_when: false
  failed_when: false
  check_mode: false

- name: Turn the permissions of etcd on
  when: "'permission denied' not in _haagent_etcd_anonymous.stderr and not ansible_check_mode"
  block:
    - name: Find the commands for etcd
      ansible.builtin.include_tasks: host_commands.yml

    - name: Create the users and roles of etcd
      ansible.builtin.command: /usr/bin/haagent init --prepared
      changed_when: true
