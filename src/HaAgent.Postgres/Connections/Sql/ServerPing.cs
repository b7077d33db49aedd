using System.Text;

namespace HaAgent.Postgres.Connections.Sql;

/// <summary>A login attempt without credentials, which shows whether a server accepts connections.</summary>
public static class ServerPing
{
    /// <summary>The name by which the server's log shows that a refused login was only a ping.</summary>
    public const string Database = "haagent_ping";

    private const int HeaderLength = 8;

    private static readonly byte[] Parameters = Encoding.ASCII.GetBytes($"user\0postgres\0database\0{Database}\0\0");

    /// <summary>The length, protocol version 3.0 and the parameters.</summary>
    /// <remarks>See "Message Formats" in the PostgreSQL manual.</remarks>
    public static byte[] StartupMessage =>
        [0, 0, 0, (byte)(HeaderLength + Parameters.Length), 0, 3, 0, 0, .. Parameters];
}
