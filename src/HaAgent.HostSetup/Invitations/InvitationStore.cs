using System.Text.Json;
using HaAgent.HostSetup.Local;
using HaAgent.Platform.FileSystem;

namespace HaAgent.HostSetup.Invitations;

/// <summary>The invitations in the agent's run directory. It is in memory, so a boot ends them.</summary>
internal sealed class InvitationStore(string runDirectory)
{
    public static readonly TimeSpan Lifetime = TimeSpan.FromHours(1);

    private readonly string _directory = Path.Join(runDirectory, "join");
    private readonly Lock _claims = new();

    private string AuthorityFile => Path.Join(_directory, "ca.crt");

    /// <summary>Whether a text has the form of an invitation's ID or of a claim, and so is a safe file name.</summary>
    public static bool IsId(string? text) => text is { Length: 32 } && text.All(char.IsAsciiHexDigitLower);

    /// <summary>Stores an invitation, and deletes the expired ones and those of another CA.</summary>
    public void Add(string id, Invitation invitation, string authorityPem)
    {
        Directory.CreateDirectory(_directory, HostFiles.Private | UnixFileMode.UserExecute);
        var isSameAuthority = FindAuthority() == authorityPem;
        var oldest = invitation.ExpiresAt - (2 * Lifetime);
        HostFiles.Delete(
            HostFiles.List(_directory).Where(file => !isSameAuthority || File.GetLastWriteTimeUtc(file) < oldest)
        );
        AtomicFile.Write(AuthorityFile, authorityPem);
        AtomicFile.Write(
            Path.Join(_directory, id),
            JsonSerializer.Serialize(invitation, InvitationJson.Default.Invitation)
        );
    }

    public void Clear() => HostFiles.Delete(HostFiles.List(_directory));

    /// <summary>Returns the CA's certificate, or null if this host has made no invitation.</summary>
    public string? FindAuthority() => File.Exists(AuthorityFile) ? File.ReadAllText(AuthorityFile) : null;

    /// <summary>Returns null if the invitation is unknown or has expired.</summary>
    public Invitation? Find(string id, DateTimeOffset now)
    {
        var path = Path.Join(_directory, id);
        var invitation = File.Exists(path)
            ? JsonSerializer.Deserialize(File.ReadAllBytes(path), InvitationJson.Default.Invitation)
            : null;
        return now < invitation?.ExpiresAt ? invitation : null;
    }

    /// <summary>Returns whether no other claim has taken the invitation.</summary>
    /// <param name="binds">Whether to keep all other claims from taking it.</param>
    public bool Admits(string id, string claim, bool binds)
    {
        var path = Path.Join(_directory, $"{id}.claim");
        lock (_claims)
        {
            if (File.Exists(path))
            {
                return File.ReadAllText(path) == claim;
            }

            if (binds)
            {
                AtomicFile.Write(path, claim);
            }

            return true;
        }
    }
}
