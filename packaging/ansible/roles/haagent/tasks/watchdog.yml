---
- name: Give the agent the watchdog device at each boot
  ansible.builtin.copy:
    src: /usr/share/haagent/examples/61-haagent-watchdog.rules
    remote_src: true
    dest: /etc/udev/rules.d/
    mode: "0644"

- name: Use the software watchdog
  when: not _haagent_host.has_watchdog
  block:
    - name: Load softdog at each boot
      ansible.builtin.copy:
        content: "softdog\n"
        dest: /etc/modules-load.d/haagent.conf
        mode: "0644"

    - name: Load softdog
      ansible.builtin.command:
        cmd: modprobe softdog
        creates: /dev/watchdog

- name: Give the agent the watchdog device now
  ansible.builtin.file:
    path: /dev/watchdog
    owner: postgres
    mode: "0600"
  when: _haagent_host.has_watchdog or not ansible_check_mode
