---
- name: Write the password files
  ansible.builtin.copy:
    content: "{{ _haagent_passwords[item] }}\n"
    dest: /etc/haagent/passwords/{{ item }}
    group: postgres
    mode: "0640"
  loop: "{{ _haagent_password_names }}"
  when: _haagent_info.passwords.get(item) != _haagent_passwords[item]
  no_log: true
  diff: false
