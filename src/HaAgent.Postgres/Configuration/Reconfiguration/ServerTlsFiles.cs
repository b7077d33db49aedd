using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Platform.Network;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Postgres.Configuration.Reconfiguration;

/// <summary>Detects a renewal of PostgreSQL's own TLS files, which it reads only on a start or reload.</summary>
internal sealed class ServerTlsFiles(ServerSettings context)
{
    private static readonly (string Name, string Default)[] Parameters =
    [
        ("ssl_cert_file", "server.crt"),
        ("ssl_key_file", "server.key"),
        ("ssl_ca_file", ""),
        ("ssl_crl_file", ""),
    ];

    private readonly Lock _lock = new();
    private Dictionary<SettingFile, string> _digests = [];

    /// <summary>Returns whether a file has changed since the last call.</summary>
    /// <remarks>Loading a file also registers it, so that its next change causes a reload.</remarks>
    public bool Refresh()
    {
        lock (_lock)
        {
            try
            {
                var previous = _digests;
                _digests = FindFiles().ToDictionary(file => file, PemFiles.LoadDigest);
                return _digests.Any(file => previous.GetValueOrDefault(file.Key, file.Value) != file.Value);
            }
            catch (Exception e) when (e is ConfigurationException or IOException or UnauthorizedAccessException)
            {
                return false; // PostgreSQL could not load the files either.
            }
        }
    }

    /// <summary>Returns the files that the configuration names; none if <c>ssl</c> is off.</summary>
    public IEnumerable<SettingFile> FindFiles()
    {
        var settings = context.ReadConfFiles();
        var usesTls = ValueParsers.ParseBool(settings.FindEffective("ssl")?.Value ?? "off") == true;
        return from parameter in Parameters
            let path = settings.FindEffective(parameter.Name)?.Value ?? parameter.Default
            where usesTls && path.Length > 0
            select new SettingFile(parameter.Name, Path.Combine(context.DataDirectory, path));
    }
}
