---
- name: Find the data directory, the WAL, and the files that the agent keeps next to them
  ansible.builtin.find:
    paths: "{{ item | dirname }}"
    patterns: >-
      {{ [item | basename] | product(['', '.haagent-*', '.failed', '.orphaned-*', '.before-recovery-[0-9]*'])
         | map('join') | list }}
    file_type: any
    hidden: true
  loop: >-
    {{ [_haagent_leaving_record.fixed.haagent_data_dir | default(_haagent_data_dir),
        _haagent_leaving_record.fixed.haagent_wal_dir | default('')] | select | list }}
  register: _haagent_found_data
  when: "'haagent' in _haagent_leaving_record.components | default(['haagent'])"
