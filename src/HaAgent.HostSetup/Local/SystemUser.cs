using System.Globalization;
using HaAgent.Platform.Linux;

namespace HaAgent.HostSetup.Local;

/// <summary>A user of the operating system, with its primary group.</summary>
internal sealed record SystemUser(uint Id, uint Group)
{
    public static readonly SystemUser Root = new(0, 0);

    /// <exception cref="SetupException">There is no such user.</exception>
    public static async Task<SystemUser> FindAsync(string name)
    {
        var fields = (await HostShell.RunAsync("getent", "passwd", name)).Split(':');
        return new(
            uint.Parse(fields[2], CultureInfo.InvariantCulture),
            uint.Parse(fields[3], CultureInfo.InvariantCulture)
        );
    }

    /// <summary>Accesses the directories of <c>postgres</c> with the permissions of that user.</summary>
    /// <remarks>That user could otherwise redirect an access by <c>root</c> with a symbolic link.</remarks>
    /// <param name="access">It must stay on the calling thread.</param>
    public static async Task AsPostgresAsync(Action access)
    {
        var user = await FindAsync("postgres");
        _ = Libc.setfsgid(user.Group);
        _ = Libc.setfsuid(user.Id);
        try
        {
            access();
        }
        finally
        {
            _ = Libc.setfsuid(Root.Id);
            _ = Libc.setfsgid(Root.Group);
        }
    }
}
