---
# With a local directory on each member, every leader change would leave a gap in the archive.
- name: Pass a temporary file through the directory
  check_mode: false
  vars:
    _haagent_probe_path: "{{ hostvars[_haagent_members[0]]._haagent_probe.path | default('') }}"
  block:
    - name: Create the file on one member
      ansible.builtin.tempfile:
        path: "{{ haagent_backup.path }}"
      register: _haagent_probe
      changed_when: false
      failed_when: false
      when: _haagent_is_first

    - name: Look for the file on each member
      ansible.builtin.stat:
        path: "{{ _haagent_probe_path or '/nonexistent' }}"
      register: _haagent_probe_seen

    - name: Remove the file
      ansible.builtin.file:
        path: "{{ _haagent_probe_path }}"
        state: absent
      changed_when: false
      when: _haagent_is_first and _haagent_probe_path != ''

- name: Check that the directory is shared
  ansible.builtin.assert:
    that: _haagent_probe_seen.stat.exists
    fail_msg: >-
      haagent_backup.path is {{ haagent_backup.path }}, which is not a directory that all members share and root can
      write. Mount it on each member, or set haagent_backup.host. Nothing was changed.
    quiet: true
