// Rust takes random numbers from this library of Windows 10, which Wine 8 lacks. Only for tests: it is in no archive.
#include <windows.h>

#include <ntsecapi.h>

__declspec(dllexport) BOOL WINAPI ProcessPrng(PBYTE bytes, SIZE_T length) { return RtlGenRandom(bytes, (ULONG)length); }
