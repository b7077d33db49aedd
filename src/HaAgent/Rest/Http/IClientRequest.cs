using System.Net;

namespace HaAgent.Rest.Http;

/// <summary>The parts of an HTTP request that the access rules check, for the REST API and the web page.</summary>
internal interface IClientRequest
{
    /// <summary>The first Authorization header; null if there is none.</summary>
    string? Authorization { get; }

    /// <summary>The client address, as IPv4 for an IPv4 client of a dual-stack socket.</summary>
    IPAddress? RemoteAddress { get; }

    /// <summary>Whether actions require a client certificate and the client has presented no trusted one.</summary>
    bool LacksCertificate { get; }

    /// <summary>The values of a header, separated by commas; null if it is absent.</summary>
    string? GetHeader(string name);
}
