using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;

namespace HaAgent.Postgres.Tls;

/// <summary>Lists of revoked certificates: <c>sslcrl</c>, a file, and <c>sslcrldir</c>, a directory as <c>openssl rehash</c> makes it.</summary>
/// <remarks>
/// As with libpq, <c>sslcrl</c> without a list has no effect. But with <c>sslcrldir</c>, a certificate is refused if there is no list of its
/// issuer, even if the directory is empty or missing.
/// </remarks>
internal sealed partial class RevocationLists
{
    private const string Label = "X509 CRL";

    private readonly List<RevocationList> _lists;
    private readonly string _source;

    private RevocationLists(List<RevocationList> lists, string source) => (_lists, _source) = (lists, source);

    /// <summary>Null: nobody asks for any.</summary>
    public static RevocationLists? Load(string? file, string? directory)
    {
        var fromFile = file is null ? [] : Read(file);
        if (directory is null)
        {
            return fromFile.Count == 0 ? null : new(fromFile, $"sslcrl ({file})");
        }

        return new([.. fromFile, .. Hashed(directory).SelectMany(Read)], $"sslcrldir ({directory})");
    }

    /// <summary>Each certificate needs a list of its issuer that is genuine, in force, and does not name it.</summary>
    /// <param name="chain">The server's, then the issuer of each.</param>
    /// <returns>Null when there is none.</returns>
    public string? Objection(X509Certificate2[] chain)
    {
        for (var i = 0; i < chain.Length; i++)
        {
            var (certificate, issuer) = (chain[i], chain[Math.Min(i + 1, chain.Length - 1)]);
            var lists = _lists.Where(list => list.IsFrom(issuer)).ToList();
            if (lists.Count == 0)
            {
                return $"{_source} holds no list of {issuer.Subject}, so whether {certificate.Subject} was revoked is not known";
            }

            if (lists.Exists(list => list.Names(certificate)))
            {
                return $"the certificate of {certificate.Subject} was revoked, by {_source}";
            }

            if (lists.TrueForAll(list => list.NextUpdate < DateTimeOffset.UtcNow))
            {
                return $"the list of {issuer.Subject} in {_source} was to be replaced by {lists.Max(list => list.NextUpdate):u}";
            }
        }

        return null;
    }

    /// <summary>Other files may be there (a README, certificates, files that are being written). OpenSSL reads only files with these names.</summary>
    private static IEnumerable<string> Hashed(string directory)
    {
        try
        {
            return [.. Directory.EnumerateFiles(directory).Where(path => HashedName().IsMatch(Path.GetFileName(path)))];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return []; // as if it were empty
        }
    }

    /// <summary>All lists of a file; none of one that cannot be read or holds something else.</summary>
    private static List<RevocationList> Read(string path)
    {
        var lists = new List<RevocationList>();
        try
        {
            var text = File.ReadAllText(path).AsSpan();
            while (PemEncoding.TryFind(text, out var found))
            {
                if (
                    text[found.Label] is Label
                    && RevocationList.TryParse(Convert.FromBase64String(text[found.Base64Data].ToString())) is { } list
                )
                {
                    lists.Add(list);
                }

                text = text[found.Location.End..];
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }

        return lists;
    }

    [GeneratedRegex("^[0-9a-f]{8}\\.r[0-9]+$")]
    private static partial Regex HashedName();
}
