using System.Net.Security;
using HaAgent.Model.Settings;
using HaAgent.Platform.Network;
using Npgsql;

namespace HaAgent.Postgres.Connections.Tls;

/// <summary>
/// Loads the client certificate of a database user. Npgsql would omit the intermediate certificates, which libpq sends,
/// and would fail while only one of the two files has been replaced.
/// </summary>
internal static class LoginCertificate
{
    /// <summary>Returns the certificate for one connection; null if <c>sslcert</c> is not set.</summary>
    /// <param name="options">The connection options, by libpq keyword.</param>
    /// <exception cref="NpgsqlException">A file is unusable.</exception>
    public static SslStreamCertificateContext? Load(IReadOnlyDictionary<string, string> options)
    {
        try
        {
            return PemFiles.LoadLoginCertificate(options);
        }
        catch (ConfigurationException e)
        {
            throw new NpgsqlException(e.Message);
        }
    }
}
