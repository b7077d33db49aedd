---
# etcd 3.4 has no "auth status". The certificate of the server belongs to no user.
- name: Find out whether etcd checks permissions
  ansible.builtin.command: "{{ _haagent_etcdctl }} --cert /etc/haagent/tls/etcd.pem --key /etc/haagent/tls/etcd.pem get /"
  register: _haagent_etcd_anonymous
  changed_when: false
  failed_when: false
  check_mode: false

- name: Create the users and roles of etcd
  ansible.builtin.command: "{{ _haagent_etcdctl }} {{ item }}"
  loop:
    - role add {{ _haagent_common_name }}
    - role grant-permission {{ _haagent_common_name }} --prefix readwrite /service/{{ haagent_cluster }}/
    - user add {{ _haagent_common_name }} --no-password
    - user grant-role {{ _haagent_common_name }} {{ _haagent_common_name }}
    - user add root --no-password
    - auth enable
  register: _haagent_etcd_command
  changed_when: _haagent_etcd_command.rc == 0
  failed_when: _haagent_etcd_command.rc != 0 and 'already exists' not in _haagent_etcd_command.stderr
  when: "'permission denied' not in _haagent_etcd_anonymous.stderr"
