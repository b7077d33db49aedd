using HaAgent.Platform.FileSystem;

namespace HaAgent.HostSetup.Local;

/// <summary>What every command needs of the host on which it runs.</summary>
internal static class CommandHost
{
    /// <summary>Checks the host, and keeps other commands out until the result is disposed.</summary>
    /// <param name="isPrepared">Whether the Ansible role has called the command. It supports further systems.</param>
    /// <exception cref="SetupException">The host is unsuitable, or another command is running on it.</exception>
    public static IDisposable Acquire(bool isPrepared)
    {
        if (UnixFileSystem.CurrentUserId != SystemUser.Root.Id)
        {
            throw new SetupException("Run this command as root.");
        }

        var isSupported =
            Directory.Exists("/run/systemd/system")
            && File.Exists("/etc/debian_version")
            && File.Exists("/usr/bin/haagent");
        if (!isPrepared && !isSupported)
        {
            throw new SetupException(
                "This command needs Debian or Ubuntu with systemd, and the package haagent. Use Ansible, or set up the cluster by hand."
            );
        }

        if (!isPrepared && File.Exists("/var/lib/haagent-ansible/host.json"))
        {
            throw new SetupException("Ansible manages this host. Use its playbooks.");
        }

        try
        {
            var options = new FileStreamOptions
            {
                Mode = FileMode.OpenOrCreate,
                Access = FileAccess.Write,
                Share = FileShare.None,
                UnixCreateMode = HostFiles.Private,
            };
            return new FileStream("/run/haagent-setup.lock", options);
        }
        catch (IOException)
        {
            throw new SetupException("Another haagent command is running on this host. Wait until it has ended.");
        }
    }
}
