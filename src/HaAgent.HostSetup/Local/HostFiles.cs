using System.Runtime.InteropServices;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;

namespace HaAgent.HostSetup.Local;

/// <summary>The files of a host. Those that the Ansible role also writes have the same paths there.</summary>
internal static class HostFiles
{
    public const string State = "/etc/haagent/host.json";
    public const string Configuration = "/etc/haagent/haagent.yml";
    public const string Passwords = "/etc/haagent/passwords";
    public const string Tls = "/etc/haagent/tls";
    public const string Authority = $"{Tls}/ca.key";
    public const string CaCertificate = $"{Tls}/ca.crt";
    public const string EtcdCaCertificate = $"{Tls}/etcd-ca.crt";
    public const string MemberCertificate = $"{Tls}/member.pem";
    public const string EtcdCertificate = $"{Tls}/etcd.pem";
    public const string EtcdRootCertificate = $"{Tls}/etcd-root.pem";
    public const string AgentState = "/var/lib/haagent";
    public const string EtcdHosts = $"{AgentState}/etcd-hosts";
    public const string PasswordFile = $"{AgentState}/pgpass";
    public const string RunDirectory = "/run/haagent";

    public const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    public const UnixFileMode GroupReadable = Private | UnixFileMode.GroupRead;
    public const UnixFileMode Public = GroupReadable | UnixFileMode.OtherRead;

    private const UnixFileMode PublicDirectory =
        Public | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>Replaces a file atomically, with its owner. A missing directory is created.</summary>
    public static void Write(string path, string content, UnixFileMode mode, SystemUser? owner = null)
    {
        CreateDirectory(Path.GetDirectoryName(path)!);
        if (owner is null)
        {
            AtomicFile.Write(path, content, mode);
            return;
        }

        var staged = path + ".staged";
        AtomicFile.Write(staged, content, mode);
        SetOwner(staged, owner);
        File.Move(staged, path, overwrite: true);
        UnixFileSystem.FsyncDirectory(Path.GetDirectoryName(path)!);
    }

    /// <summary>
    /// Creates a directory and its missing parents, which all users can read regardless of the umask.
    /// </summary>
    public static void CreateDirectory(string path)
    {
        if (!Directory.Exists(path))
        {
            CreateDirectory(Path.GetDirectoryName(path)!);
            Directory.CreateDirectory(path);
            File.SetUnixFileMode(path, PublicDirectory);
        }
    }

    public static void SetOwner(string path, SystemUser owner)
    {
        if (Libc.chown(path, owner.Id, owner.Group) != 0)
        {
            throw new IOException($"The owner of {path} cannot be set: {Marshal.GetLastPInvokeErrorMessage()}.");
        }
    }

    /// <summary>Deletes files. Neither they nor their directories need to exist.</summary>
    public static void Delete(params IEnumerable<string> paths)
    {
        foreach (var path in paths.Where(File.Exists))
        {
            File.Delete(path);
        }
    }

    /// <summary>Returns the files of a directory, which need not exist.</summary>
    public static string[] List(string directory, string pattern = "*") =>
        Directory.Exists(directory) ? Directory.GetFiles(directory, pattern) : [];

    public static bool HasEntries(string directory) =>
        Directory.Exists(directory) && Directory.EnumerateFileSystemEntries(directory).Any();
}
