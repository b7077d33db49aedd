using System.Net.Security;

namespace HaAgent.Hosting.Rest.Tls;

/// <summary>
/// Converts an OpenSSL cipher list to a .NET cipher policy. Only names of individual ciphers are supported.
/// </summary>
/// <remarks>
/// The meaning of a keyword such as <c>HIGH</c> or <c>ECDHE+AESGCM</c> depends on the installed OpenSSL, and .NET
/// accepts only individual ciphers. TLS 1.3 ciphers are always allowed, because an OpenSSL cipher list does not apply
/// to them.
/// </remarks>
internal static class CipherNames
{
    private static readonly TlsCipherSuite[] Tls13 =
    [
        TlsCipherSuite.TLS_AES_256_GCM_SHA384,
        TlsCipherSuite.TLS_CHACHA20_POLY1305_SHA256,
        TlsCipherSuite.TLS_AES_128_GCM_SHA256,
    ];

    private static readonly Dictionary<string, TlsCipherSuite> SuitesByOpenSslName = new(StringComparer.Ordinal)
    {
        ["ECDHE-ECDSA-AES256-GCM-SHA384"] = TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
        ["ECDHE-RSA-AES256-GCM-SHA384"] = TlsCipherSuite.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
        ["ECDHE-ECDSA-CHACHA20-POLY1305"] = TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
        ["ECDHE-RSA-CHACHA20-POLY1305"] = TlsCipherSuite.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
        ["ECDHE-ECDSA-AES128-GCM-SHA256"] = TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
        ["ECDHE-RSA-AES128-GCM-SHA256"] = TlsCipherSuite.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
        ["ECDHE-ECDSA-AES256-SHA384"] = TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA384,
        ["ECDHE-RSA-AES256-SHA384"] = TlsCipherSuite.TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA384,
        ["ECDHE-ECDSA-AES128-SHA256"] = TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256,
        ["ECDHE-RSA-AES128-SHA256"] = TlsCipherSuite.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256,
        ["DHE-RSA-AES256-GCM-SHA384"] = TlsCipherSuite.TLS_DHE_RSA_WITH_AES_256_GCM_SHA384,
        ["DHE-RSA-AES128-GCM-SHA256"] = TlsCipherSuite.TLS_DHE_RSA_WITH_AES_128_GCM_SHA256,
        ["DHE-RSA-CHACHA20-POLY1305"] = TlsCipherSuite.TLS_DHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
        ["AES256-GCM-SHA384"] = TlsCipherSuite.TLS_RSA_WITH_AES_256_GCM_SHA384,
        ["AES128-GCM-SHA256"] = TlsCipherSuite.TLS_RSA_WITH_AES_128_GCM_SHA256,
    };

    /// <summary>
    /// Returns a policy that allows the listed ciphers and the TLS 1.3 ciphers. Names that start with <c>TLS_</c> are
    /// ignored.
    /// </summary>
    /// <returns>Null if the list is empty, or contains an unknown name that does not start with <c>TLS_</c>.</returns>
    public static CipherSuitesPolicy? TryCreatePolicy(string list)
    {
        var names = list.Split([':', ',', ' '], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var openSslNames = names.Where(name => !name.StartsWith("TLS_", StringComparison.Ordinal)).ToList();
        return names.Length > 0 && openSslNames.TrueForAll(SuitesByOpenSslName.ContainsKey)
            ? new CipherSuitesPolicy([.. Tls13, .. openSslNames.Select(name => SuitesByOpenSslName[name])])
            : null;
    }
}
