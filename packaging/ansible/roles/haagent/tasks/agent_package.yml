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

- name: Let dnf verify the signature too
  when: ansible_facts.os_family == 'RedHat' and haagent_signing_key != '' and not ansible_check_mode
  block:
    - name: Copy HaAgent's public key
      ansible.builtin.copy:
        src: "{{ haagent_signing_key }}"
        dest: /etc/pki/rpm-gpg/RPM-GPG-KEY-haagent
        mode: "0644"

    - name: Import HaAgent's public key
      ansible.builtin.rpm_key:
        key: /etc/pki/rpm-gpg/RPM-GPG-KEY-haagent

- name: Install HaAgent with dnf
  ansible.builtin.dnf:
    name: /var/cache/{{ _haagent_package_name }}
    allow_downgrade: "{{ haagent_package != '' }}"
    # Without a key, the package is a local build from the controller. Check mode has not imported the key.
    disable_gpg_check: "{{ haagent_signing_key == '' or ansible_check_mode }}"
  when: ansible_facts.os_family == 'RedHat'

- name: Remove the package file
  ansible.builtin.file:
    path: /var/cache/{{ _haagent_package_name }}
    state: absent
  changed_when: false
  check_mode: false
  diff: false
