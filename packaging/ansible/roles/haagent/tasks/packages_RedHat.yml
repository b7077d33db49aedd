---
- name: Install the packages
  ansible.builtin.dnf:
    name: "{{ _haagent_packages }}"
