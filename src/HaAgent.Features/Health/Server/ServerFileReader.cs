using System.Text;
using HaAgent.Model.Diagnosis;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Configuration.Reconfiguration;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Features.Health.Server;

/// <summary>Reads the files of the local server for <c>haagentctl doctor</c>. The server need not be running.</summary>
/// <remarks>
/// Each method may block on the disk, and may throw <see cref="IOException"/> or
/// <see cref="UnauthorizedAccessException"/>.
/// </remarks>
public sealed class ServerFileReader
{
    private const int MaxTailBytes = 256 * 1024;

    private readonly ServerSettings _context;

    internal ServerFileReader(ServerSettings context) => _context = context;

    /// <summary>Returns the certificate files that the server uses for TLS, by parameter name.</summary>
    public IEnumerable<(string Setting, string Path)> FindCertificates() =>
        from file in new ServerTlsFiles(_context).FindFiles()
        where file.Setting is "ssl_cert_file" or "ssl_ca_file"
        select (file.Setting, file.Path);

    /// <summary>Returns the assignments of all configuration files, without the files' comments.</summary>
    public string DescribeSettings(SecretRedactor redactor) =>
        string.Concat(
            _context
                .ReadConfFiles()
                .Select(setting =>
                    $"{setting.Name} = '{redactor.MaskParameter(setting.Name, setting.Value)}'  # {setting.File}\n"
                )
        );

    /// <summary>Returns <c>pg_hba.conf</c> without its comments.</summary>
    public string ReadHbaRules()
    {
        var path = _context.ReadConfFiles().FindEffective("hba_file")?.Value
            ?? Path.Combine(_context.Options.ConfigDirectory, "pg_hba.conf");
        var rules = ReadTail(path).Split('\n').Select(line => line.Split('#')[0].TrimEnd());

        return string.Concat(rules.Where(rule => rule.Length > 0).Select(rule => $"{MaskOptions(rule)}\n"));
    }

    /// <summary>Returns the end of the postmaster's output and of the logging collector's current file.</summary>
    public string ReadLog() =>
        ReadTail(_context.Options.PostmasterLog)
        + (_context.FindCollectorLog(anyFormat: true) is { } path ? ReadTail(path) : "");

    /// <summary>The options of a rule can hold the password of an LDAP or RADIUS server.</summary>
    private static string MaskOptions(string rule)
    {
        var start = rule.IndexOf('=', StringComparison.Ordinal);
        return start < 0 ? rule : $"{rule[..(start + 1)]}{SecretMask.Text}";
    }

    private static string ReadTail(string path)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        var isCut = file.Length > MaxTailBytes;
        file.Position = isCut ? file.Length - MaxTailBytes : 0;
        var bytes = new byte[MaxTailBytes];
        var text = Encoding.UTF8.GetString(bytes, 0, file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false));

        // Drop an incomplete first line, which may have lost the label that marks the rest of it as a secret.
        return isCut || text.StartsWith('\0') ? text[(text.IndexOf('\n', StringComparison.Ordinal) + 1)..] : text;
    }
}
