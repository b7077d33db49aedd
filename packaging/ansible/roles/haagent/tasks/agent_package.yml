---
# Check mode needs the file too, to compare the versions.
- name: Copy HaAgent's package
  ansible.builtin.copy:
    src: "{{ _haagent_package_file }}"
    dest: /var/cache/{{ _haagent_package_name }}
    mode: "0644"
  changed_when: false
  check_mode: false
  diff: false

- name: Install HaAgent with apt
  ansible.builtin.apt:
    deb: /var/cache/{{ _haagent_package_name }}
    allow_downgrade: "{{ haagent_package != '' }}"
    lock_timeout: "{{ haagent_timeout }}"
  when: ansible_facts.os_family == 'Debian'

- name: Install HaAgent with dnf
  ansible.builtin.dnf:
    name: /var/cache/{{ _haagent_package_name }}
    allow_downgrade: "{{ haagent_package != '' }}"
    # The package is not signed. It comes from the controller.
    disable_gpg_check: true
  when: ansible_facts.os_family == 'RedHat'

- name: Remove the package file
  ansible.builtin.file:
    path: /var/cache/{{ _haagent_package_name }}
    state: absent
  changed_when: false
  check_mode: false
  diff: false
